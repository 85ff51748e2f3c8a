-- One path for every job (ADR 25).

-- Of a signal from an app event. A run that has got another key for this rule must not read it.
alter table baton.run_message add column rule_id uuid, add column rule_key text collate "C";

-- Sessions compress with lz4. A PostgreSQL without it has only pglz, which takes longer than the write.
do $$
begin
  if not exists (select from pg_settings where name = 'default_toast_compression' and 'lz4' = any(enumvals)) then
    alter table baton.job alter column input set storage external;
    alter table baton.job_finished alter column input set storage external;
  end if;
end $$;
