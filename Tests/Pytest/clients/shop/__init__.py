"""The app that with_django.py copies into a new Django project."""
