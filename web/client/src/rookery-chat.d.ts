// The script that defines <rookery-chat>. make web-client-build copies it from the built web app.
export {};
