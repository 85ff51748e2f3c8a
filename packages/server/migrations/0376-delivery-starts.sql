-- Whether a delivery has created its job or run. It has not if it has only sent a signal, or if its idempotency key or unique key has led
-- it to earlier work. That is not known of the deliveries that are already listed.
alter table baton.webhook_delivery add column is_start boolean not null default false;
