"""Runs moto's mock AWS server, adding the call ListTagsForResource, which it lacks for Application Auto Scaling.

Run `test/setup/tools terraform` first to install moto."""
from moto.applicationautoscaling.responses import ApplicationAutoScalingResponse
from moto.server import main

if not hasattr(ApplicationAutoScalingResponse, "list_tags_for_resource"):
    ApplicationAutoScalingResponse.list_tags_for_resource = lambda _: '{"Tags": {}}'
main()
