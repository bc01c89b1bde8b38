import { ServerInterceptingCall, type ServerInterceptor } from "@grpc/grpc-js";

/**
 * Keeps grpc-js from starting the handler of a cancelled call. Node.js reports the reset of a stream also as the end of
 * its request. So a handler would run for an incomplete or malformed request, and after a deadline it would never be
 * told to end. The end of a request therefore waits one turn, and is dropped if the call is cancelled by then.
 */
export const dropCancelledCalls: ServerInterceptor = (_method, call) =>
  new ServerInterceptingCall(call, {
    start: (begin) => begin({ onReceiveHalfClose: (next) => void setImmediate(next) }),
  });
