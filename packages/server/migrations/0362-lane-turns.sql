-- What servers share when a scheduling policy is set: the position of each lane's rotation, and the workers that were chosen for its ready
-- jobs and have not got them yet. These rows only advise the leases, so losing them loses no job. See engine/assignment/dispatch/turns.ts.
create table baton.lane_turn (
  lane_id  integer primary key references baton.lane on delete cascade,
  rotation integer not null,
  version  bigint  not null,
  turns    jsonb   not null
);
