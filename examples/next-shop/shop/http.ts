/** The fleet's HTTP server, which pages reach directly. A server with `--tokens` needs the backend's token. */
export const http = {
  url: process.env.CONCLAVE_HTTP_URL ?? 'http://127.0.0.1:8200',
  token: process.env.CONCLAVE_HTTP_TOKEN,
};
