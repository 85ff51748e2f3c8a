-- Of a dead job: `passed_by` names another run than its holder, to end a deadlock. See workflows/transactions/end-key-deadlocks.ts.
alter table baton.job_turn add column is_lent boolean not null default false;
