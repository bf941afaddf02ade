# Makes Puma listen on $PORT, as the config/puma.rb of a new Rails application does.
port ENV.fetch("PORT", 3000)
