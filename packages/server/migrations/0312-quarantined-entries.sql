-- A quarantined entry blocks its ordered key, so a direct call must look for it too. Older servers then only look in more cases.
create or replace function baton.outbox_last(own_is_on boolean, default_is_on boolean, in_namespace text) returns bigint language plpgsql stable as $$
begin
  if not coalesce(own_is_on, (select is_on from baton.outbox_setting), default_is_on) or not baton.outbox_is_usable() then return null; end if;
  return greatest((select max(position) from baton_outbox.entry where namespace = in_namespace and isfinite(due_at)),
                  (select max(position) from baton_outbox.entry where namespace = in_namespace and due_at is null
                      and kind <> 'signal' and error_code is distinct from 'given_up'));
end $$;
