-- A run names its workflow's version by number, and outlives a deleted version. If a later definition got that number, the run would seem
-- to execute it. This table keeps the highest number that a deleted version of each workflow had, so that the next one is above it. Older
-- servers would ignore it.
create table baton.workflow_deleted (
  namespace_id integer not null references baton.namespace,
  name         text    not null,
  version      integer not null,
  primary key (namespace_id, name)
);

-- Only their runs tell the numbers of the versions that have been deleted already.
insert into baton.workflow_deleted (namespace_id, name, version)
select namespace_id, workflow, max(workflow_version)
  from (select namespace_id, workflow, workflow_version from baton.run
         union
        select namespace_id, workflow, workflow_version from baton.run_finished) as used
 where workflow_version is not null
   and namespace_id in (select id from baton.namespace)
   and not exists (select from baton.workflow as kept
                    where kept.namespace_id = used.namespace_id and kept.name = used.workflow and kept.version = used.workflow_version)
 group by namespace_id, workflow;
