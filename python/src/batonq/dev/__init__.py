"""The commands of daily development: `init`, `dev` and `worker --watch`."""
