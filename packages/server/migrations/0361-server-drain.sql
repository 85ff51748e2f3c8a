-- A server acts on `is_draining` only after its next renewal and its stop delay. Until then it accepts workers, and is not safe to stop even
-- if it has none. With each renewal, the server reports in this column whether it turns new workers away.
alter table baton.server add column is_closed boolean not null default false;
