// What Hexkeep uses of the AWS SDK. The build copies that code into this module, which is a tenth of the SDK's installed
// size, and keeps the version that was tested: newer ones drop versions of Node.js that Hexkeep supports.

export { defaultProvider } from '@aws-sdk/credential-provider-node';

// The SDK would announce that on stderr, between the lines of the log.
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] ??= 'true';
