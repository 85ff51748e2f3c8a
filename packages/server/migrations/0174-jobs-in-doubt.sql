-- A job in doubt stays in the list of risks, which must not read all dead jobs to find it.
create index job_dead_in_doubt on baton.job_dead (lane_id) where run_id is null and error::text like '%"isInDoubt":true%';
