# The controller of rspamd in a container. Only the nodes can reach its port, so it asks them for no password.
secure_ip = ["0.0.0.0/0", "::/0"];
