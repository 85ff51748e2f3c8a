-- While a snapshot is held, each job leaves dead rows and index entries under its limit key. These columns and settings let the next job of
-- that key skip them. See engine/limits/store/key-row.ts, and docs/adr/0010-dead-rows-and-long-snapshots.md.
-- This file has a free number below 0200, because a new hundred would end rolling upgrades from schema 0075.

alter table baton.limit_key
  -- No ticket of the key has a lower position, except early tickets.
  add column ticket_floor bigint,
  -- Until parked_floor_until, no job that is parked for the key's permits has a lower queue position.
  add column parked_floor bigint,
  add column parked_floor_until timestamptz,
  -- Each move of a row to another page checks the key's uniqueness against all pages with its dead versions. More room means fewer of both.
  set (fillfactor = 25);

-- PostgreSQL returns the rows of one merged index entry with the oldest first, even in a backward scan.
alter index baton.limit_key_pkey set (deduplicate_items = off);
