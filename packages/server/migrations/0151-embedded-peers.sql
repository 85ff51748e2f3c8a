-- The public keys by which replicas of an application authenticate each other. No row is secret.
create table baton.embedded_peer (
  public_key  text not null primary key,
  created_at  timestamptz not null default now(),
  -- Of a server: the session that holds its seat, and where it listens. Null: a replica that is about to connect.
  backend_pid integer,
  host        text,
  port        integer
);
