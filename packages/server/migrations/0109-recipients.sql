-- Delivery is tracked for each phone number and e-mail address. The tables are in the order in which servers lock them.

-- Null: the channel has one destination, or the attempt failed before its recipients were known.
alter table baton.delivery add column recipient text;

-- Those that need no further attempt: they have the message, or refused it for good.
alter table baton.notification add column settled_recipients text[] not null default '{}';
