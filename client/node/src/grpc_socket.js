// SPDX-License-Identifier: Apache-2.0
"use strict";
// Access to the socket of a channel. grpc-js has no stable API for it, so package.json fixes its minor version.

const grpc = require("@grpc/grpc-js");

/**
 * Gives grpc-js an address with an AbortSignal, which it passes to net.connect. Closing a channel does not end a
 * handshake with a silent machine, and that socket would keep the process alive.
 */
class SocketResolver {
  #answered = false;
  /**
   * @param {grpc.experimental.GrpcUri} _target
   * @param {grpc.experimental.ResolverListener} listener
   * @param {grpc.ChannelOptions} options
   */
  constructor(_target, listener, options) {
    const endpoints = grpc.experimental.statusOrFromValue([{ addresses: [options["ballast.socket"]] }]);
    this.updateResolution = () => {
      // Each failure to connect asks again, and each answer would repeat that failure.
      if (!this.#answered) process.nextTick(listener, endpoints, {}, null, "");
      this.#answered = true;
    };
  }

  destroy() {
    this.#answered = false;
  }

  static getDefaultAuthority() {
    return "ballast";
  }
}
grpc.experimental.registerResolver("ballast", SocketResolver);

/**
 * @param {{host: string, port: number, signal: AbortSignal}} socket The signal destroys it.
 * @param {(socket: import("node:net").Socket) => void} onConnected
 * @param {grpc.ChannelCredentials} credentials Not shared with another client.
 * @param {grpc.ChannelOptions} options
 */
function clientOver(socket, onConnected, credentials, options) {
  const createConnector = credentials._createSecureConnector.bind(credentials);
  credentials._createSecureConnector = (...settings) => {
    const connector = createConnector(...settings);
    const connect = connector.connect.bind(connector);
    connector.connect = (connected) => {
      onConnected(connected);
      return connect(connected);
    };
    return connector;
  };
  return new grpc.Client("ballast:server", credentials, { ...options, "ballast.socket": socket });
}

module.exports = { clientOver };
