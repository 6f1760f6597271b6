"""The routes of the REST service, one router in each module. ``/docs`` describes them."""
