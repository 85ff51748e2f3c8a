-- A parent's retry stores the operator's decisions in a failed child run, and a timer continues that child later. A server of release 0.4
-- would ignore some of those decisions, and could then ship an order whose charge was refunded. So this trigger does not let that server
-- take the timer. It postpones the timer instead, until a server that sets `baton.follows_decisions` takes it.
-- See workflows/repair-rules/domain/decided-child.ts.
create function baton.timer_await_newer_server() returns trigger language plpgsql as $$
begin
  if current_setting('baton.follows_decisions', true) = 'on'
     or not exists (select from baton.run where id = old.run_id and strpos(state::text, '"needsNewerServer":true') > 0) then
    return old;
  end if;
  update baton.timer set due_at = baton.clock() + interval '2 seconds' where id = old.id;
  return null;
end
$$;

-- The steps 2 and 4 are `continued` and `repeated` in `RESUME_KINDS`.
create trigger timer_await_newer_server before delete on baton.timer
   for each row when (old.what = 'resume' and old.step in (2, 4)) execute function baton.timer_await_newer_server();
