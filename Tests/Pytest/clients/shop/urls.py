from django.contrib.auth.models import Group
from django.http import JsonResponse
from django.urls import path
from tandem_client import AsyncTandem

from .tasks import create_group

plain_jobs = AsyncTandem().queue("plain")


def blocking(request, name):
    # The query comes second, because Django refuses it if enqueueing has started an event loop.
    return JsonResponse({"job": create_group.enqueue(name).id, "groups": Group.objects.count()})


async def awaiting(request, name):
    await plain_jobs.enqueue(name)
    return JsonResponse({"job": (await create_group.aenqueue(name)).id, "groups": await Group.objects.acount()})


urlpatterns = [
    path("ready", lambda request: JsonResponse({})),
    path("blocking/<name>", blocking),
    path("awaiting/<name>", awaiting),
]
