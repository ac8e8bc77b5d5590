/** The API's default address. In a separate file so that the command line can import it without loading the server. */
export const DEFAULT_HTTP_PORT = 8_200;
export const DEFAULT_HTTP_HOST = '127.0.0.1';
