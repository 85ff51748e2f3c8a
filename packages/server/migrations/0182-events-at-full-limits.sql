-- In 0.3, the job of an app event waited at a full limit. In 0.4, the limit's whenFull applied to it, so it could be dropped.
-- A subscription that does not state applyWhenFull keeps the rule of the release that created it.
alter table baton.app_subscription add column applies_when_full boolean not null default false;

-- Workers of 0.4 send whole manifests. A subscription without a source was made by hand, and keeps the rule of the servers that have
-- run on this database. Those of 0.4 are the first with has_at_most_once.
update baton.app_subscription as subscription
   set applies_when_full = true
 where case when source is null then exists (select from baton.server where has_at_most_once)
       else exists (
         select from baton.manifest_target as in_force
           join baton.manifest on manifest.id = in_force.manifest_id
          where in_force.namespace_id = subscription.namespace_id and in_force.part = 'subscription'
            and in_force.target = subscription.definition ->> 'task' and manifest.origin = 'whole')
       end;
