-- Bounds a batch of ticks by bytes without reading the inputs.
alter table baton.schedule add column target_bytes integer generated always as (octet_length(target::text)) stored;
