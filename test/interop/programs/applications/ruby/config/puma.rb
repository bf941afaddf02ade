# Rails generates this line.
port ENV.fetch("PORT", 3000)
