-- Earlier holders of a debounce key that were unfinished when its holder was created. The holder starts after them.
alter table baton.debounce add column earlier_ids uuid[] not null default '{}';
