import HTTPTypes
import TandemBroker
import TandemCoding
import TandemHTTPServer
import TandemSharedAPI

extension MessageBody {
    /// Rewrites a request as uncompressed JSON. The primary does not get all of the client's headers, so it could not
    /// build the same messages from the original.
    ///
    /// - Returns: the original request if escaping would make a batch exceed `limit` bytes.
    func jsonRequest(replacing request: Request, limit: Int) -> Request {
        var json: [UInt8] = []
        for (index, draft) in drafts().enumerated() {
            if isBatch { json.append(json.isEmpty ? "[" : ",") }
            json.append(json: draft, key: keys.isEmpty ? nil : keys[index])
            guard json.count < limit else { return request }
        }
        if isBatch { json.append("]") }
        var headers = request.headers
        headers[.contentType] = MediaType.json
        headers[.contentEncoding] = nil
        headers[.authorization] = request.authorization
        let copies = request.query.filter { $0.name == "copies" }
        let target = request.path + (copies.first.map { "?copies=\($0.value)" } ?? "")
        return request.replacing(target: target, query: copies, headers: headers, body: json)
    }
}
