-- Only jobs of these tasks get the secret. Empty: all tasks, and channels.
alter table baton.secret add column tasks text[] not null default '{}';
