-- How far the intake of jobs has read. A broker forgets the offsets of a group that has been empty for a week.
create table baton.kafka_offset (
  topic       text    not null,
  topic_id    text    not null,
  partition   integer not null,
  next_offset bigint  not null,
  primary key (topic, topic_id, partition)
);
