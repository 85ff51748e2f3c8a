-- The history of the options that a task gives its attempts, newest first: `[{"since": <instant>, "options": {…}}]`. A running attempt
-- finds its own by the time of its lease, so no job stores them. Older servers would change a definition without adding an entry.
alter table baton.task add column attempt_options jsonb not null default '[]';

update baton.task
   set attempt_options = jsonb_build_array(jsonb_build_object(
         'since', updated_at,
         'options', jsonb_strip_nulls(jsonb_build_object(
           'attemptTimeoutMs',   definition->'attemptTimeoutMs',
           'heartbeatTimeoutMs', definition->'heartbeatTimeoutMs',
           'cancelGraceMs',      definition->'cancelGraceMs',
           'idempotent',         case when definition->>'idempotent' = 'false' then false end))));
