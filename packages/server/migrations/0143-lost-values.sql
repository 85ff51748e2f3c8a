-- The latest check did not find all of the value's objects in the bucket, as after a restore of the database.
alter table baton.stored_value add column is_lost boolean not null default false;
