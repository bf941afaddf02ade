# This Rack test application serves WebSockets with websocket-driver, the library behind Rails' Action Cable.
require 'websocket/driver'

Connection = Struct.new(:env, :url, :io) do
  def write(bytes) = io.write(bytes)
end

def echo(env)
  io = env['rack.hijack'].call
  driver = WebSocket::Driver.rack(Connection.new(env, "ws://#{env['HTTP_HOST']}/echo", io))
  driver.on(:message) { |message| driver.text(message.data) }
  driver.start
  Thread.new do
    loop { driver.parse(io.readpartial(4096)) }
  rescue IOError, SystemCallError
    io.close
  end
  [-1, {}, []]
end

run(lambda do |env|
  next echo(env) if WebSocket::Driver.websocket?(env)

  sleep 0.08
  [200, { 'X-Worker' => 'app-VERSION' }, [env['rack.input'].read]]
end)
