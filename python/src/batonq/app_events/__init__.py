"""What tasks and functions declare about app events. See docs/app-events.md."""
