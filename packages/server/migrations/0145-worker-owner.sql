-- Who has connected the worker last: the name of its identity, and its API key or session. Null without access control, and from older servers.
alter table baton.worker add column caller text, add column credential_id text;
