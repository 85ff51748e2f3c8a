-- Of the request, where a repeat is answered from the receipt: another request with the same id is refused.
alter table baton.receipt add column fingerprint bigint;
