// This test application serves HTTP and WebSockets. Like most Node applications, it does not handle SIGTERM.
'use strict';
const express = require('express');
const {WebSocketServer} = require('ws');

const app = express();
app.use(express.text());
app.all('/', (request, response) => setTimeout(() => {
  response.status(200).set('X-Worker', 'app-VERSION').send(request.method === 'POST' ? request.body : '');
}, 80));

const server = app.listen(process.env.PORT);
new WebSocketServer({server}).on('connection', (socket) => socket.on('message', (text) => socket.send(`${text}`)));
