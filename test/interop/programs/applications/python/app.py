"""Implements an aiohttp test application that runs under gunicorn, on the listening socket that shoal passes.

gunicorn's master process starts before this module is imported, so a running master does not prove that the application
works."""
import asyncio

from aiohttp import WSCloseCode, web

websockets = set()


async def answer(request):
    await asyncio.sleep(0.08)
    return web.Response(status=200, body=await request.read(), headers={"X-Worker": "app-VERSION"})


async def echo(request):
    websocket = web.WebSocketResponse()
    await websocket.prepare(request)
    websockets.add(websocket)
    async for message in websocket:
        await websocket.send_str(message.data)
    websockets.discard(websocket)
    return websocket


async def close_websockets(_):
    for websocket in list(websockets):
        await websocket.close(code=WSCloseCode.GOING_AWAY)


app = web.Application()
app.add_routes([web.route("*", "/", answer), web.get("/echo", echo)])
app.on_shutdown.append(close_websockets)
