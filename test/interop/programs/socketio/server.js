// A socket.io server with the default settings. It echoes messages. A session exists only in the memory of the process
// that began it, and its id begins with that process's name, which is the first argument.
'use strict';
const crypto = require('crypto');
const http = require('http');
const {Server} = require('socket.io');

const server = http.createServer();
const io = new Server(server);
io.engine.generateId = () => `${process.argv[2]}.${crypto.randomUUID()}`;
io.on('connection', socket => socket.on('echo', (message, answer) => answer(message)));
server.listen(process.env.PORT);
process.on('SIGTERM', () => io.close(() => process.exit(0)));
