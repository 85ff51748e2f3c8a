-- For the list of risks. Earlier rows have neither, and servers of the release before write no namespace.
alter table baton.run_unresolved add column namespace_id integer, add column since timestamptz;
alter table baton.run_unresolved alter column since set default baton.clock();
