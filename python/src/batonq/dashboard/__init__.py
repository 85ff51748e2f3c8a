"""Mounts the dashboard and the public routes under paths of the user's web application."""
