// Runs socket.io clients against server.js, and prints what happens to them as one JSON object a line. Its field
// `server` names the instance that began the client's session, and is null while the client has no session.
//
//   clients.js HOST PORT...
//
// Each new TCP connection goes to the next of the proxies on these loopback ports, as behind a layer 4 load balancer.
// Half of the clients stay with long polling, and the others upgrade to a WebSocket. Eight "residents" stay connected.
// Beside them, one "visitor" after another connects, exchanges a message and leaves. All reconnect after an error.
'use strict';
const http = require('http');
const net = require('net');
const {io} = require('socket.io-client');

const [host, ...ports] = process.argv.slice(2);
const LIFETIME_MS = 240000;
const sleep = ms => new Promise(done => setTimeout(done, ms));

// Each client has its own agent, so that its consecutive requests are sure to reach different proxies.
function alternatingAgent() {
  const agent = new http.Agent();
  let turn = Math.floor(Math.random() * ports.length);
  agent.createConnection = () => net.connect(ports[turn++ % ports.length], '127.0.0.1');
  return agent;
}

class Client {
  constructor(name, upgrade) {
    Object.assign(this, {name, upgrade, server: null});
    // In Node, withCredentials makes the client keep cookies, as a browser does.
    this.socket = io(`http://${host}`, {agent: alternatingAgent(), withCredentials: true, forceNew: true, upgrade,
                                        reconnectionDelay: 200});
    this.socket.on('connect_error', error => this.say('connect_error', `${error.message} ${error.description}`));
    this.socket.on('disconnect', reason => reason === 'io client disconnect' || this.say('disconnect', reason));
    this.socket.io.on('reconnect_attempt', () => this.server = null);
    this.socket.io.on('open', () => {
      const server = this.server = this.socket.io.engine.id.split('.')[0];
      this.socket.io.engine.on('upgradeError', error => this.say('upgrade_error', error.message, server));
    });
  }

  say(event, detail, server = this.server) { console.log(JSON.stringify({event, client: this.name, server, detail})); }

  // Returns true if the message came back over the transport that this client should end up with.
  async exchange() {
    if (!this.socket.connected) return false;
    const [sent, session] = [Math.random(), this.socket.id];
    const [error, message] = await new Promise(
      done => this.socket.timeout(30000).emit('echo', sent, (...answer) => done(answer)));
    if (this.socket.id !== session) return false;  // The disconnection has been reported.
    if (error || message !== sent) return this.say('lost_message', `${error}`);
    const isSettled = this.socket.io.engine.transport.name === (this.upgrade ? 'websocket' : 'polling');
    if (isSettled) this.say('echo');
    return isSettled;
  }
}

async function reside(name, upgrade) {
  for (const client = new Client(name, upgrade); ; await sleep(200)) await client.exchange();
}

async function visit() {
  for (let number = 0; ; ++number) {
    const client = new Client(`visitor-${number}`, number % 2 === 1);
    do await sleep(50); while (!await client.exchange());
    client.socket.disconnect();
  }
}

for (let number = 0; number < 4; ++number) {
  reside(`resident-polling-${number}`, false);
  reside(`resident-websocket-${number}`, true);
}
visit();
sleep(LIFETIME_MS).then(() => process.exit(1));
