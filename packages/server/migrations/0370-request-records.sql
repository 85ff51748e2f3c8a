-- What became of each REST request that had the header Baton-Request-Id, so that a repeat changes nothing. See
-- app/dispatch/request-record.ts. The namespace is a name, because the request may be the one that creates it.
create table baton.request_record (
  id          uuid        primary key,
  namespace   text        not null,
  caller      text        not null,
  rights      text        not null,
  fingerprint text        not null,
  has_receipt boolean     not null,
  attempt     uuid        not null,
  state       text        not null check (state in ('running', 'unknown', 'done')),
  started_at  timestamptz not null default baton.clock(),
  -- The response, while it is kept.
  status      smallint,
  headers     jsonb,
  body        text
);

create index request_record_started on baton.request_record (started_at);
create index request_record_with_body on baton.request_record (started_at) where body is not null;
create index request_record_large on baton.request_record (caller) where octet_length(body) > 4096;
