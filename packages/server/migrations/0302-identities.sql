alter table baton.credential
  -- Of a session that stems from a token or a single sign-on: the claims iss and sub.
  add column issuer text,
  add column subject text,
  -- Of a single sign-on: the provider's refresh token, encrypted with the session's text, which only the browser has.
  add column renewal bytea,
  -- Renewals move expires_at, but not beyond this.
  add column renewable_until timestamptz,
  -- One server at a time may use the refresh token: providers take a second use for theft.
  add column renewing_until timestamptz,
  -- Of a key: the key that has created it, directly or through a session.
  add column created_with text references baton.credential on delete set null,
  -- False for earlier keys, of whose creator only the name is known.
  add column has_origin boolean not null default false;

create index credential_created_with on baton.credential (created_with) where created_with is not null;

-- Approvals and worker ids go by a caller's name, and providers let two people have the same one. So a name belongs to its first user.
create table baton.token_name (
  name    text        not null primary key,
  -- A hash of the issuer and the subject.
  holder  text        not null,
  used_at timestamptz not null default baton.clock()
);
