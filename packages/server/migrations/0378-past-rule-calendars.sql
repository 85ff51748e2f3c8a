-- A backfill runs past ticks by the rule that was in force then, and that rule may name a calendar that has been deleted since. Deleting a
-- calendar copies its definition here.
alter table baton.schedule_past_rule add column deleted_calendars json[] not null default '{}';
