-- Names this installation's Kafka consumer groups. One that has had servers keeps the shared groups, which hold its offsets.
create table baton.kafka_installation (
  is_only           boolean not null default true primary key check (is_only),
  has_shared_groups boolean not null,
  -- Set at its first use, so that databases from one template differ.
  id                text
);
insert into baton.kafka_installation (has_shared_groups)
values ((select term from baton.leadership) > 0 or exists (select from baton.server));

-- The id that each consumed topic had at first. A topic that is created again has another id, and repeats offsets.
create table baton.kafka_topic (
  name     text not null primary key,
  first_id text not null
);
