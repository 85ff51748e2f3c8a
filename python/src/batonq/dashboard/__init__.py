"""The dashboard and the public routes below paths of the application."""
