-- Release 0.6 has stored the advice to start a worker of 0.5, which later servers refuse. It is in the reasons of paused runs, and in the
-- messages of unresolved steps whose undo has failed. A state is JSON, in which neither sentence has an escape.
do $$
declare
  old_advice constant text := 'A worker with the SDK of 0.5 and the old code can finish it.';
  advice constant text := 'See docs/upgrading.md#runs-of-the-older-function-form.';
  unresolved constant uuid[] := array(select run_id from baton.run_unresolved);
begin
  update baton.run set pause_reason = replace(pause_reason, old_advice, advice)
   where paused_at is not null and paused_by = 'baton' and strpos(pause_reason, old_advice) > 0;
  update baton.run_finished set state = replace(state::text, old_advice, advice)::json
   where id = any(unresolved) and strpos(state::text, old_advice) > 0;
end $$;
