import CTandemYAML

/// Writes a document with libyaml: mappings as blocks, sequences in brackets, and no folded lines.
package final class YAMLWriter {
    /// libyaml requires its address to stay the same.
    private let emitter = UnsafeMutablePointer<yaml_emitter_t>.allocate(capacity: 1)
    private var output: [UInt8] = []

    package static func document(_ root: YAMLNode) throws -> String { try YAMLWriter().document(root) }

    private init() {}

    deinit { emitter.deallocate() }

    private func document(_ root: YAMLNode) throws -> String {
        guard yaml_emitter_initialize(emitter) == 1 else { throw YAMLError.library("out of memory") }
        defer { yaml_emitter_delete(emitter) }
        yaml_emitter_set_width(emitter, -1)
        yaml_emitter_set_unicode(emitter, 1)
        yaml_emitter_set_output(
            emitter,
            { context, bytes, count in
                guard let context else { return 0 }
                let writer = Unmanaged<YAMLWriter>.fromOpaque(context).takeUnretainedValue()
                writer.output += UnsafeBufferPointer(start: bytes, count: count)
                return 1
            },
            Unmanaged.passUnretained(self).toOpaque()
        )
        try emit { yaml_stream_start_event_initialize($0, YAML_UTF8_ENCODING) }
        try emit { yaml_document_start_event_initialize($0, nil, nil, nil, 1) }
        try write(root)
        try emit { yaml_document_end_event_initialize($0, 1) }
        try emit { yaml_stream_end_event_initialize($0) }
        return String(decoding: output, as: UTF8.self)
    }

    private func write(_ node: YAMLNode) throws {
        switch node.content {
        case .scalar(let scalar):
            let style = scalar.isPlain ? YAML_PLAIN_SCALAR_STYLE : YAML_DOUBLE_QUOTED_SCALAR_STYLE
            let length = Int32(scalar.text.utf8.count)
            try emit { yaml_scalar_event_initialize($0, nil, nil, scalar.text, length, 1, 1, style) }
        case .sequence(let items):
            try emit { yaml_sequence_start_event_initialize($0, nil, nil, 1, YAML_FLOW_SEQUENCE_STYLE) }
            for item in items { try write(item) }
            try emit { yaml_sequence_end_event_initialize($0) }
        case .mapping(let pairs):
            try emit { yaml_mapping_start_event_initialize($0, nil, nil, 1, YAML_ANY_MAPPING_STYLE) }
            for (key, value) in pairs {
                try write(key)
                try write(value)
            }
            try emit { yaml_mapping_end_event_initialize($0) }
        }
    }

    /// The emitter takes ownership of the event, even if it fails.
    private func emit(_ initialize: (UnsafeMutablePointer<yaml_event_t>) -> Int32) throws {
        var event = yaml_event_t()
        guard initialize(&event) == 1, yaml_emitter_emit(emitter, &event) == 1 else {
            throw YAMLError.library(emitter.pointee.problem.map { String(cString: $0) } ?? "out of memory")
        }
    }
}
