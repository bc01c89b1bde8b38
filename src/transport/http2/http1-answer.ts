/** Response to a client that does not speak HTTP/2, such as a browser or an HTTP/1.1 health check. */

export const http1Text =
  "This is a daemon of blixard. It answers gRPC, which needs HTTP/2. Use the command blixard, or a gRPC client.\n";

export const http1Answer = Buffer.from(
  [
    "HTTP/1.1 505 HTTP Version Not Supported",
    "content-type: text/plain; charset=utf-8",
    `content-length: ${Buffer.byteLength(http1Text)}`,
    "connection: close",
    "",
    http1Text,
  ].join("\r\n"),
);
